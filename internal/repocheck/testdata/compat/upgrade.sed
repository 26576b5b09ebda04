# The upgrade steps that the changelog gives for intended breaks since the last release. The compat step applies each
# line, with sed -E, to the programs of that release. Add a line only together with its entry in the changelog.

package consequence

// OnlyDomains is the warning about a ban in a cluster that has no rules except Envoy's.
const OnlyDomains = "the cluster has only Envoy domains, and bans do not apply to their descriptors; " +
	"give the domain a descriptor with that value and requests_per_unit: 0 instead"

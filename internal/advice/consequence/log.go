package consequence

import "log/slog"

// LogWarnings logs the warnings about a change that has been made. by is its author.
func LogWarnings(log *slog.Logger, by string, warnings []string) {
	for _, warning := range warnings {
		log.Warn("a rule change may have unintended consequences", "by", by, "warning", warning)
	}
}

package settings

// defaultZoneVariable names the zone of a node whose zone setting is empty. A Kubernetes manifest cannot choose
// between two values itself, so it passes the pod's zone label as the setting, and the host's name in this variable.
const defaultZoneVariable = "RINGLIMIT_DEFAULT_ZONE"

func (s *Settings) applyDefaultZone(env Env) {
	zone := env.Get(defaultZoneVariable)
	if s.Zone == "" && zone != "" {
		s.noteIfSecretLike(zone)
		s.Zone = zone
		s.Origins["zone"] = defaultZoneVariable
	}
}

package rules

import "github.com/ringlimit/ringlimit/limit"

// lookup returns the entities whose rules a request is searched in; nil for each that
// does not exist. It copies the client and the tier to m. The client's entry may have the
// hashed name, if there is one.
func (s *Set) lookup(req *limit.Request, hashed []byte, m *Matches) (client, tier, defaultTier *entity, err error) {
	own := &m.entities
	if s.defaultTier.exists() {
		defaultTier = &s.defaultTier
	}
	var found *customerEntry
	m.hidden.hasEntry = false
	if s.namer == nil && len(s.networks.lengths) == 0 && s.index.hiddenClients == 0 { // saves a call in most checks
		found = s.clients.table.Find(req.Key)
	} else {
		found = s.findClient(req, hashed, &m.hidden)
	}
	if found != nil {
		client = &own[0]
		s.clients.load(client, found)
	}
	var e entity
	switch {
	case req.Tier != "":
		if e = s.tiers[req.Tier]; !e.exists() {
			return nil, nil, nil, s.unknownTier(req.Tier)
		}
	case client != nil:
		e = s.tiersByHandle[client.tier] // no tier is called ""
	default:
		return nil, nil, defaultTier, nil
	}
	if e.exists() && e.origin != s.defaultTier.origin {
		own[1] = e
		tier = &own[1]
	}
	return client, tier, defaultTier, nil
}

// findClient returns the entry of the request's client, or nil. hashed is the hash of a secret key, and nil for any
// other key.
func (s *Set) findClient(req *limit.Request, hashed []byte, hidden *hiddenName) (found *customerEntry) {
	if s.choosesAddressEntry(req) {
		return nil
	}
	if hashed != nil { // it comes first: the entry is meant for those who say that the key is a secret
		found = s.clients.table.Find(string(hashed))
	}
	if found == nil && s.index.hiddenClients > 0 {
		found = s.clients.table.Find(string(hidden.of(req.Key)))
		hidden.hasEntry = found != nil
	}
	if found == nil {
		found = s.clients.table.Find(hidden.ownKey(req))
	}
	if found == nil && hashed == nil && s.mayHaveHashedEntry(req.Key) {
		var buffer [hashedNameBytes]byte
		found = s.clients.table.Find(string(s.namer.appendHash(buffer[:0], req.Key)))
	}
	if found == nil && len(s.networks.lengths) > 0 {
		id, _ := s.networks.find(req)
		found = s.clients.table.Find(id)
	}
	return found
}

// clientEntry returns the id of the entry that findClient finds, or "".
func (s *Set) clientEntry(req *limit.Request, hashed []byte) string {
	if s.choosesAddressEntry(req) {
		return ""
	}
	if hashed != nil && s.clients.has(string(hashed)) {
		return string(hashed)
	}
	var hidden hiddenName
	if s.index.hiddenClients > 0 {
		if id := hidden.of(req.Key); s.clients.has(string(id)) {
			return string(id)
		}
	}
	if s.clients.has(hidden.ownKey(req)) {
		return req.Key
	}
	if hashed == nil && s.mayHaveHashedEntry(req.Key) {
		if id := s.namer.Hash(req.Key); s.clients.has(id) {
			return id
		}
	}
	id, _ := s.networks.find(req)
	return id
}

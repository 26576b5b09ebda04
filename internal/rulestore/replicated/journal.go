package replicated

import "github.com/ringlimit/ringlimit/internal/rules/schema"

// journal remembers what a map's digest was before each of its last changes. A
// node that has one of these digests lacks what changed since, and nothing else:
// in a cluster that is at one, a change costs what changed and not the list of
// all that there is.
type journal struct {
	moments []moment
	names   int            // in all moments
	dropped int            // moments, ever
	places  map[uint64]int // of the digests in moments, plus dropped
}

type moment struct {
	digest uint64 // before the change
	names  []schema.EntityName
}

// Bounds on a journal. A node that is further behind compares all entries, which takes about as long
// as making this many changes.
const (
	maxMoments = 16_384
	maxChanged = 32_768 // names, unless the newest change alone has more
)

// note records that the named entries have changed a map that had this digest.
func (j *journal) note(digest uint64, names []schema.EntityName) {
	if j.places == nil {
		j.places = map[uint64]int{}
	}
	j.places[digest] = j.dropped + len(j.moments)
	j.moments = append(j.moments, moment{digest, names})
	j.names += len(names)
	for len(j.moments) > maxMoments || j.names > maxChanged && len(j.moments) > 1 {
		delete(j.places, j.moments[0].digest)
		j.names -= len(j.moments[0].names)
		j.moments[0] = moment{}
		j.moments = j.moments[1:]
		j.dropped++
	}
}

// find is the place of a digest; negative: it is not known (any more).
func (j *journal) find(digest uint64) int {
	place, known := j.places[digest]
	if !known {
		return -1
	}
	return place - j.dropped
}

// since names what changed from moment i on.
func (j *journal) since(i int) map[schema.EntityName]struct{} {
	changed := map[schema.EntityName]struct{}{}
	for _, m := range j.moments[i:] {
		for _, name := range m.names {
			changed[name] = struct{}{}
		}
	}
	return changed
}

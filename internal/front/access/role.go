package access

import "slices"

// Role says what an admin token may do. Each role includes the ones before it. Any other value allows nothing.
type Role string

const (
	RoleRead    Role = "read"    // read everything but backups, and change nothing
	RoleSupport Role = "support" // also reset, temporarily override, ban and unban one customer
	RoleFull    Role = "full"    // do everything
)

// rank returns the role's position among the roles, or -1 if it is not a role.
func (r Role) rank() int { return slices.Index([]Role{RoleRead, RoleSupport, RoleFull}, r) }

// Includes reports whether r allows everything that other allows.
func (r Role) Includes(other Role) bool { return other.rank() >= 0 && r.rank() >= other.rank() }

// AdminToken is a token for the admin API.
type AdminToken struct {
	Secret []byte // what callers send as a bearer token
	Role   Role
	Name   string // identifies the token in the history and the log; it may be empty
}

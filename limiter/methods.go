package limiter

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

const healthService = "grpc.health.v1.Health"

// A methodSet selects gRPC calls. It has the full protobuf names of services and methods, such as shop.Orders and
// shop.Orders.Create. The empty set selects all calls except health checks.
type methodSet map[string]bool

// selectMethods panics if a name is malformed.
func (p *Policy) selectMethods(names []string) methodSet {
	selected := methodSet{}
	for _, name := range names {
		fullName, ok := protobufName(name)
		if !ok {
			panic(fmt.Sprintf(`limiter: the limit %q is invalid: %q is not a gRPC method such as "/shop.Orders/Create", `+
				`or a service such as "shop.Orders"`, p.limit.Name, name))
		}
		// A proxy, or a service with another encoding, has methods that no protobuf file declares.
		if !isServiceOrMethod(fullName) && p.limiter.warnings.isNew(warning{p.limit.Name, string(fullName), "gRPC"}) {
			p.options.log().Warn("the program's protobuf files declare no such gRPC service or method, so the limit may never apply; "+
				"check the spelling, and include the package", "limit", p.limit.Name, "method", name)
		}
		selected[string(fullName)] = true
	}
	return selected
}

// protobufName returns the full name of a service or a method, and reports whether name is well formed.
func protobufName(name string) (protoreflect.FullName, bool) {
	service, method, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(name), "/"), "/")
	fullName := protoreflect.FullName(service)
	if method == "" || method == "*" {
		return fullName, fullName.IsValid()
	}
	return fullName.Append(protoreflect.Name(method)), fullName.IsValid() && protoreflect.Name(method).IsValid()
}

func isServiceOrMethod(name protoreflect.FullName) bool {
	descriptor, _ := protoregistry.GlobalFiles.FindDescriptorByName(name)
	switch descriptor.(type) {
	case protoreflect.ServiceDescriptor, protoreflect.MethodDescriptor:
		return true
	}
	return false
}

// contains reports whether the set selects a call to a method such as "/shop.Orders/Create".
func (s methodSet) contains(fullMethod string) bool {
	service, method, _ := strings.Cut(strings.TrimPrefix(fullMethod, "/"), "/")
	if len(s) == 0 {
		return service != healthService
	}
	return s[service] || s[service+"."+method]
}

package xds

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// The numbers of the fields that are read, of DiscoveryResponse and of Any.
const (
	versionField   = 1
	resourcesField = 2
	nonceField     = 5

	typeField  = 1
	valueField = 2
)

// response is a DiscoveryResponse whose resources are not decoded yet.
type response struct {
	version, nonce string
	resources      [][]byte          // each an Any
	sum            [sha256.Size]byte // of the resources
	problem        error             // why they are refused
}

// codec receives a response without decoding its resources. Decoded, a message can take a hundred times its size.
type codec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2. v is a *response.
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	return v.(*response).split(data.Materialize())
}

// split finds the parts of a DiscoveryResponse.
func (r *response) split(message []byte) error {
	hash := sha256.New()
	count := 0
	err := eachField(message, func(number protowire.Number, value []byte) error {
		switch number {
		case versionField:
			return readLabel(&r.version, value)
		case nonceField:
			return readLabel(&r.nonce, value)
		case resourcesField:
			count++
			if count <= maxResources {
				r.resources = append(r.resources, value)
				hash.Write(value)
			}
		}
		return nil
	})
	hash.Sum(r.sum[:0])
	if count > maxResources {
		r.problem = fmt.Errorf("there are %d resources; at most %d are allowed", count, maxResources)
		r.sum = [sha256.Size]byte{} // the first resources alone may come again, and are then in order
	}
	return err
}

// readLabel reads a version or a nonce, which goes to the log and back to the server.
func readLabel(to *string, value []byte) error {
	if len(value) > maxLabelBytes {
		return fmt.Errorf("the version or the nonce has %d bytes; at most %d are allowed", len(value), maxLabelBytes)
	}
	*to = strings.ToValidUTF8(string(value), "?")
	return nil
}

// parse reads the resources as the files that they are in JSON, so that both meet the same checks. It decodes
// none of them before all are known to be within the limits.
func (r *response) parse(merge bool) (*rules.Set, error) {
	if r.problem != nil {
		return nil, r.problem
	}
	configs := make([][]byte, len(r.resources))
	var counted census
	for i, resource := range r.resources {
		var err error
		configs[i], err = unwrap(resource)
		if err == nil {
			err = counted.addResource(configs[i])
		}
		if err != nil {
			return nil, fmt.Errorf("resource %d: %w", i+1, err)
		}
	}
	files := make([]rules.File, len(configs))
	for i, encoded := range configs {
		var err error
		if files[i], err = asFile(encoded); err != nil {
			return nil, fmt.Errorf("resource %d: %w", i+1, err)
		}
	}
	slices.SortFunc(files, func(a, b rules.File) int { // all nodes have to merge alike
		return cmp.Or(cmp.Compare(a.Name, b.Name), bytes.Compare(a.Data, b.Data))
	})
	return rules.ParseDomains(files, merge, upgrade.Measure)
}

// unwrap returns the encoded RateLimitConfig in an Any.
func unwrap(resource []byte) (encoded []byte, err error) {
	var url []byte
	err = eachField(resource, func(number protowire.Number, value []byte) error {
		switch number {
		case typeField:
			url = value
		case valueField:
			encoded = value
		}
		return nil
	})
	name := url[bytes.LastIndexByte(url, '/')+1:]
	if err == nil && string(name) != string(configType.FullName()) {
		err = fmt.Errorf("has the type %.100q; want %s", url, typeURL)
	}
	return encoded, err
}

func asFile(encoded []byte) (rules.File, error) {
	var cfg config.RateLimitConfig
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(encoded, &cfg); err != nil {
		return rules.File{}, err
	}
	name := cmp.Or(cfg.Name, cfg.Domain)
	cfg.Name = ""
	normalizeMetadata(cfg.Descriptors)
	data, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(&cfg)
	return rules.File{Name: name, Data: data}, err
}

// normalizeMetadata replaces what JSON cannot express, as Envoy's service does: a value of no kind with null,
// and NaN and infinity with text.
func normalizeMetadata(descriptors []*config.RateLimitDescriptor) {
	for _, d := range descriptors {
		if d.Metadata != nil {
			d.Metadata, _ = structpb.NewStruct(d.Metadata.AsMap()) // no error: AsMap returns the values of JSON
		}
		normalizeMetadata(d.Descriptors)
	}
}

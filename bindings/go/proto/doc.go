// Package proto holds the messages and gRPC clients of the management API, once "go generate" has made them from the
// top-level proto directory. It is a module of its own, so that package daos needs only the standard library.
package proto

//go:generate sh -c "protoc -I ../../../proto --go_out=module=daos/proto:. --go-grpc_out=module=daos/proto:. ../../../proto/*.proto ../../../proto/*/*.proto"

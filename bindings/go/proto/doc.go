// Package proto holds the management API: package control, and the messages that it needs. "go generate" updates those from the
// top-level proto directory, and adds all others. It is a module of its own, so that package daos needs only the standard library.
package proto

//go:generate sh -c "protoc -I ../../../proto --go_out=module=daos/proto:. --go-grpc_out=module=daos/proto:. ../../../proto/*.proto ../../../proto/*/*.proto"

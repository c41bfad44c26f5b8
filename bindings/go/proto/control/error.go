package control

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var (
	// ErrUnreachable means that no server has accepted a connection. An earlier attempt of the call may have taken effect.
	ErrUnreachable = errors.New("no server of the system can be reached")
	// ErrPoolNotFound means that no pool has the label or UUID.
	ErrPoolNotFound = errors.New("no such pool")
)

// What passes when leaders, engines and group maps have settled.
var (
	transientReasons = []string{"proto.system.ErrNotLeader", "proto.system.ErrNotReplica"}
	transientTexts   = []string{"raft service unavailable", "leader step-up in progress"}
	// The pool is locked; the engines have not started.
	transientFaults = []int{402, 611}
	// DER_UNREACH, DER_TIMEDOUT, DER_AGAIN, DER_OOG, DER_EXCLUDED, DER_GRPVER.
	transientStatuses = []int{-1006, -1011, -1013, -1019, -1032, -1036}
)

// Error is a server's refusal.
type Error struct {
	Message string
	// Status is a DER code such as -1012 (DER_BUSY), or 0.
	Status int
	// Fault is the code that dmg prints, or 0. Resolution is the remedy for it.
	Fault      int
	Resolution string
	reason     string
}

func (e *Error) Error() string {
	return strings.TrimSuffix(e.Message+"; "+e.Resolution, "; ")
}

// Is lets errors.Is match ErrPoolNotFound.
func (e *Error) Is(target error) bool {
	return target == ErrPoolNotFound && e.reason == "proto.system.ErrPoolNotFound"
}

func decodeError(err error) error {
	failure := status.Convert(err)
	switch failure.Code() {
	case codes.Unavailable:
		return err
	case codes.Canceled:
		return context.Canceled
	case codes.DeadlineExceeded:
		return context.DeadlineExceeded
	}
	decoded := &Error{Message: failure.Message()}
	for _, detail := range failure.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			decoded.reason, decoded.Resolution = info.Reason, info.Metadata["Resolution"]
			decoded.Status, _ = strconv.Atoi(info.Metadata["Status"])
			decoded.Fault, _ = strconv.Atoi(info.Metadata["Code"])
		}
	}
	return decoded
}

func isTransient(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return status.Code(err) == codes.Unavailable
	}
	return slices.Contains(transientReasons, e.reason) ||
		slices.Contains(transientFaults, e.Fault) ||
		slices.Contains(transientStatuses, e.Status) ||
		slices.ContainsFunc(transientTexts, func(text string) bool { return strings.Contains(e.Message, text) })
}

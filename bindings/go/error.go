package daos

// #include <daos.h>
import "C"

import (
	"fmt"
	"io/fs"
	"syscall"
)

// Error is a DER code of libdaos. File operations report a [syscall.Errno] instead.
type Error int

// The codes that package io/fs has no error for, and that programs commonly handle.
const (
	ErrAgent       Error = -C.DER_AGENT_COMM   // no daos_agent is listening
	ErrBusy        Error = -C.DER_BUSY         // the pool or container has other open handles
	ErrChecksum    Error = -C.DER_CSUM         // the data is corrupt
	ErrDataLoss    Error = -C.DER_DATA_LOSS    // more targets have failed than the redundancy covers
	ErrKeyTooBig   Error = -C.DER_KEY2BIG      // a key has more than 8 KiB
	ErrNoHandle    Error = -C.DER_NO_HDL       // the handle was evicted
	ErrNoSpace     Error = -C.DER_NOSPACE      // a target is full
	ErrOverflow    Error = -C.DER_OVERFLOW     // a value or a transaction has more than 64 MiB
	ErrQuota       Error = -C.DER_QUOTA_LIMIT  // the container has reached its quota
	ErrTimedOut    Error = -C.DER_TIMEDOUT     // the servers did not reply in time
	ErrTxRestart   Error = -C.DER_TX_RESTART   // the transaction conflicts with another
	ErrTxUncertain Error = -C.DER_TX_UNCERTAIN // the transaction may or may not have committed
	ErrUnreachable Error = -C.DER_UNREACH      // the servers or the bridge process cannot be reached
)

const (
	errInvalid  Error = -C.DER_INVAL
	errNotExist Error = -C.DER_NONEXIST
)

func (e Error) Error() string {
	return fmt.Sprintf("%s(%d): %s", C.GoString(C.d_errstr(C.int(e))), int(e), C.GoString(C.d_errdesc(C.int(e))))
}

// Unwrap returns the closest [syscall.Errno], through which the code matches [fs.ErrNotExist] and the like.
func (e Error) Unwrap() error {
	return syscall.Errno(C.daos_der2errno(C.int(e)))
}

// Is reports whether the code is DER_INVAL and the target [fs.ErrInvalid], which no errno matches.
func (e Error) Is(target error) bool {
	return e == errInvalid && target == fs.ErrInvalid
}

// derError converts the result of a daos_* function.
func derError(rc C.int) error {
	if rc == 0 {
		return nil
	}
	return Error(rc)
}

// errnoError converts the result of a dfs_* function.
func errnoError(rc C.int) error {
	if rc == 0 {
		return nil
	}
	return syscall.Errno(rc)
}

// invalid explains why an argument is rejected.
func invalid(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), errInvalid)
}

// describe names the operation and its subject in an error, if there is one.
func describe(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("daos: %s: %w", fmt.Sprintf(format, args...), err)
}

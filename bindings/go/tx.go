package daos

// #include <daos.h>
import "C"

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// txRetryTimeMax bounds the time for which a transaction is retried after conflicts.
const txRetryTimeMax = time.Minute

// Tx is a serializable transaction on the stores and arrays of one container; see [KV.In] and [Array.In]. Its reads do
// not see its own writes. It is valid until the function that was given it returns.
type Tx struct {
	handle *handle
	th     C.daos_handle_t
}

// Update runs body in a transaction, and commits it if body returns nil. After a conflict it runs body again, for up to
// a minute, so body should have no other effects. If ctx ends during the commit, that may still succeed.
func (c *Container) Update(ctx context.Context, body func(*Tx) error) error {
	return c.transact(ctx, 0, body)
}

// View is as [Container.Update], for a transaction that only reads.
func (c *Container) View(ctx context.Context, body func(*Tx) error) error {
	return c.transact(ctx, C.DAOS_TF_RDONLY, body)
}

// ViewSnapshot runs body once, in a transaction that reads a snapshot. It fails with [fs.ErrNotExist] if there is no
// snapshot of that epoch.
func (c *Container) ViewSnapshot(ctx context.Context, epoch Epoch, body func(*Tx) error) error {
	// The library reads at any epoch, also at one whose data aggregation has partly removed.
	epochs, err := c.Snapshots(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(epochs, epoch) {
		return describe(errNotExist, "read snapshot %#x of container %q", epoch, c.name)
	}
	tx, err := c.begin(ctx, func(th *C.daos_handle_t) C.int { return C.daos_tx_open_snap(c.coh, C.daos_epoch_t(epoch), th, nil) })
	if err != nil {
		return err
	}
	defer closeWithin(ctx, tx)
	return body(tx.Tx)
}

// ownedTx has the methods that a body must not call.
type ownedTx struct{ *Tx }

// Close aborts the transaction unless it has committed.
func (tx ownedTx) Close() error {
	return tx.handle.close()
}

func (c *Container) begin(ctx context.Context, open func(th *C.daos_handle_t) C.int) (ownedTx, error) {
	tx, err := call(ctx, func() (ownedTx, error) {
		var th C.daos_handle_t
		if err := derError(open(&th)); err != nil {
			return ownedTx{}, err
		}
		return ownedTx{&Tx{handle: newHandle(c.handle, func() error { return derError(C.daos_tx_close(th, nil)) }), th: th}}, nil
	}, c.handle)
	return tx, describe(err, "begin a transaction in container %q", c.name)
}

func (c *Container) transact(ctx context.Context, flags C.uint64_t, body func(*Tx) error) error {
	tx, err := c.begin(ctx, func(th *C.daos_handle_t) C.int { return C.daos_tx_open(c.coh, th, flags, nil) })
	if err != nil {
		return err
	}
	defer closeWithin(ctx, tx)
	commit := func() error { return derError(C.daos_tx_commit(tx.th, nil)) }
	restart := func() error { return derError(C.daos_tx_restart(tx.th, nil)) }

	deadline := time.Now().Add(txRetryTimeMax)
	for attempts := 1; ; attempts++ {
		err := body(tx.Tx)
		if err == nil {
			err = describe(do(ctx, commit, tx.handle), "commit a transaction in container %q", c.name)
		}
		if err == nil {
			return nil
		}
		// Only a transaction that has met a conflict can be restarted, whatever body has made of that error.
		switch restartErr := do(ctx, restart, tx.handle); {
		case restartErr != nil && ctx.Err() != nil && errors.Is(err, ErrTxRestart):
			return describe(restartErr, "restart a transaction in container %q", c.name)
		case restartErr != nil:
			return err
		case time.Now().After(deadline):
			return fmt.Errorf("daos: a transaction in container %q conflicted in all %d attempts: %w", c.name, attempts, ErrTxRestart)
		}
	}
}

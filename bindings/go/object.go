package daos

// #include <daos.h>
import "C"

// An object is what a store and an array have in common: a handle, and the transaction that its calls are part of.
type object struct {
	handle *handle
	oh     C.daos_handle_t
	name   string
	tx     *Tx // nil: each call stands alone
}

func (o *object) th() C.daos_handle_t {
	if o.tx == nil {
		return C.daos_handle_t{}
	}
	return o.tx.th
}

// handles returns what a call has to keep alive.
func (o *object) handles() []*handle {
	if o.tx == nil {
		return []*handle{o.handle}
	}
	return []*handle{o.handle, o.tx.handle}
}

func (c *Container) objectMode() C.uint {
	if c.isWritable {
		return C.DAOS_OO_RW
	}
	return C.DAOS_OO_RO
}

/* The layout of a call in shared memory: a header, one slot per argument, then the buffers. src/wire/frame.ts is the other side. */
#include "progress.h"
#include "wire.h"

#define BUFFER_ALIGNMENT 16

static uint64_t
slots_end(const struct daos_call *call)
{
	return sizeof(struct daos_wire_frame) + (uint64_t)call->count * sizeof(struct daos_wire_slot);
}

uint64_t
frame_size(const struct daos_call *call)
{
	uint64_t size = slots_end(call);

	for (unsigned int i = 0; i < call->count; i++)
		size += D_ALIGNUP(MIN(call->args[i].size, UINT32_MAX), BUFFER_ALIGNMENT);
	return size;
}

void
frame_write(const struct daos_call *call, char *memory, uint32_t offset)
{
	struct daos_wire_frame *frame = (void *)(memory + offset);
	struct daos_wire_slot  *slots = (void *)(frame + 1);
	uint64_t                at    = offset + slots_end(call);

	*frame = (struct daos_wire_frame){.opcode = call->opcode};
	for (unsigned int i = 0; i < call->count; i++) {
		const struct daos_arg *arg = &call->args[i];

		slots[i] = (struct daos_wire_slot){.capacity = arg->size, .written = DAOS_WIRE_UNWRITTEN};
		if (arg->address == NULL) {
			slots[i].value = arg->mode == 0 ? arg->value : 0;
			continue;
		}
		slots[i].value = at;
		if ((arg->mode & ARG_IN) && (arg->mode & ARG_SGL))
			daos_sgl_gather(arg, memory + at);
		else if (arg->mode & ARG_IN)
			memcpy(memory + at, arg->address, arg->size);
		at += D_ALIGNUP(arg->size, BUFFER_ALIGNMENT);
	}
}

/* Results are copied also when the call failed: DER_REC2BIG comes with the size that is needed. */
int
frame_read(const struct daos_call *call, const char *memory, uint32_t offset, int *status)
{
	const struct daos_wire_frame *frame = (const void *)(memory + offset);
	const struct daos_wire_slot  *slots = (const void *)(frame + 1);
	int                           rc    = 0;

	*status = frame->status;
	for (unsigned int i = 0; i < call->count && rc == 0; i++) {
		const struct daos_arg *arg  = &call->args[i];
		size_t                 size = slots[i].written;

		if (!(arg->mode & ARG_OUT) || arg->address == NULL || size == DAOS_WIRE_UNWRITTEN)
			continue;
		if (size > arg->size)
			rc = -DER_PROTO;
		else if (arg->deliver != NULL)
			rc = arg->deliver(arg->address, memory + slots[i].value, size);
		else if (arg->mode & ARG_SGL)
			daos_sgl_scatter(arg, memory + slots[i].value, size);
		else
			memcpy(arg->address, memory + slots[i].value, size);
	}
	return rc;
}

/* Events and queues. A function that is given an event returns at once; its result is ev_error once the event has completed. */
#include <daos_types.h>

/* @declarations */

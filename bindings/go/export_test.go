package daos

const CallsMax = callsMax

// CallsInFlight includes abandoned calls.
func CallsInFlight() int { return len(slots) }

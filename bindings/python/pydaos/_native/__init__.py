"""The C libraries through ctypes: declarations, handles, errors and concurrency."""

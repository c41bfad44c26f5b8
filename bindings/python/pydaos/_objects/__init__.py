"""Named dictionaries and arrays in a PYTHON container, on libdaos."""

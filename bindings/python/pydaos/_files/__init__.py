"""Files and directories in a POSIX container, on libdfs."""

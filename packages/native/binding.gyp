{
  "targets": [
    {
      "target_name": "daos_native",
      "sources": ["src/cc/bindings.cc", "src/cc/checksum/crc.cc", "src/cc/checksum/digest_kernels.cc", "src/cc/erasure/galois_kernel.cc", "src/cc/fabric/fabric.cc"],
      # A Node.js with a shared libuv, such as conda-forge's, has uv.h one level above its own headers.
      "include_dirs": ["<!(node -p \"require('node-addon-api').include_dir\")", "<(node_root_dir)/include"],
      # a thread that is being terminated cannot be told of errors: without the last one that would end the process
      "defines": ["NAPI_VERSION=8", "NODE_ADDON_API_CPP_EXCEPTIONS", "NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS"],
      "cflags!": ["-fno-exceptions"],
      "cflags_cc!": ["-fno-exceptions"],
      "cflags_cc": ["-O3", "-Wall", "-Wextra", "-Wno-unused-parameter"],
      "xcode_settings": {
        "GCC_ENABLE_CPP_EXCEPTIONS": "YES",
        "CLANG_CXX_LIBRARY": "libc++"
      }
    }
  ]
}

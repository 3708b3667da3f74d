// Preloaded into a process it makes a slow disk: each write to a place in a file takes a tenth of a
// second longer while the file stands that $BLIXARD_SLOW_WRITES names. If that file is a directory,
// writes hang until it is removed. If it is a FIFO, they fail.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>

extern "C" ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  static const char* const path = std::getenv("BLIXARD_SLOW_WRITES");
  if (path != nullptr && access(path, F_OK) == 0) usleep(100'000);
  struct stat found = {};
  while (path != nullptr && stat(path, &found) == 0 && S_ISDIR(found.st_mode)) usleep(10'000);
  if (S_ISFIFO(found.st_mode)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pwrite64, file, bytes, size, offset);
}

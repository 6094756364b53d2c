// For LD_PRELOAD. Gives `bind` two rules of macOS:
// - A listener on one address may share its port with a listener on all addresses (XNU's in_pcbbind, with SO_REUSEADDR).
// - The loopback has no 127.0.0.2 or higher.
#include <errno.h>
#include <netinet/in.h>
#include <sys/syscall.h>
#include <unistd.h>

static void share_port(int fd) {
  int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
}

static int is_wildcard(const struct sockaddr *address) {
  if (address->sa_family == AF_INET) return ((struct sockaddr_in *)address)->sin_addr.s_addr == INADDR_ANY;
  return address->sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&((struct sockaddr_in6 *)address)->sin6_addr);
}

int bind(int fd, const struct sockaddr *address, socklen_t size) {
  unsigned ip = address->sa_family == AF_INET ? ntohl(((struct sockaddr_in *)address)->sin_addr.s_addr) : 0;
  if (ip >> 24 == 127 && ip != INADDR_LOOPBACK) {
    errno = EADDRNOTAVAIL;
    return -1;
  }
  int result = syscall(SYS_bind, fd, address, size);
  if (result == 0 && is_wildcard(address)) share_port(fd);
  if (result == 0 || errno != EADDRINUSE || is_wildcard(address)) return result;
  share_port(fd);
  return syscall(SYS_bind, fd, address, size);
}

// Sends GETs of random keys, one at a time on each connection. redis-benchmark changes its epoll set
// for each request, and so needs as much processor time as the server that it measures.
// Arguments: host port requests clients keys value-bytes [user password]
#include <err.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

static char bytes[4096];

static void send_bytes(int fd, int length) {
  if (send(fd, bytes, length, 0) != length) err(1, "send");
}

// An error is shorter than a value, so the reply's type is checked before the rest is waited for.
static void expect_reply(int fd, const char *start, int length) {
  for (int got = 0, known = strlen(start); got < length;) {
    int more = recv(fd, bytes + got, sizeof bytes - got, 0);
    if (more <= 0) errx(1, "the server closed the connection");
    got += more;
    if (got > length || memcmp(bytes, start, got < known ? got : known) != 0)
      errx(1, "unexpected reply: %.*s", got, bytes);
  }
}

static void send_get(int fd, int keys) {
  send_bytes(fd, sprintf(bytes, "*2\r\n$3\r\nGET\r\n$16\r\nkey:%012d\r\n", rand() % keys));
}

static int connect_to(const char *host, const char *port) {
  struct addrinfo wanted = {.ai_socktype = SOCK_STREAM}, *found;
  if (getaddrinfo(host, port, &wanted, &found) != 0) errx(1, "unknown host %s", host);
  int fd = socket(found->ai_family, SOCK_STREAM, 0);
  if (connect(fd, found->ai_addr, found->ai_addrlen) != 0) err(1, "connect");
  freeaddrinfo(found);
  return fd;
}

int main(int argc, char **argv) {
  int requests = atoi(argv[3]), clients = atoi(argv[4]), keys = atoi(argv[5]), value_bytes = atoi(argv[6]);
  // Otherwise each run would read the same keys, which the one before has left in the caches.
  srand(getpid());
  char header[16];
  int reply_bytes = sprintf(header, "$%d\r\n", value_bytes) + value_bytes + 2;
  int poller = epoll_create1(0), sent = 0;
  for (; sent < clients && sent < requests; sent++) {
    int fd = connect_to(argv[1], argv[2]);
    if (argc > 8) {
      send_bytes(fd, sprintf(bytes, "AUTH %s %s\r\n", argv[7], argv[8]));
      expect_reply(fd, "+OK\r\n", 5);
    }
    epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}});
    send_get(fd, keys);
  }
  struct epoll_event ready[clients];
  for (int answered = 0; answered < requests;)
    for (int i = 0, count = epoll_wait(poller, ready, clients, -1); i < count; i++, answered++) {
      expect_reply(ready[i].data.fd, header, reply_bytes);
      if (sent++ < requests) send_get(ready[i].data.fd, keys);
    }
}

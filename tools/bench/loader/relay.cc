// bench_relay: stands between nodes on one machine as a longer cable would: what comes to one of its ports goes on to
// another port, in order and some time later, in both directions. One thread serves all connections, so that it takes
// little of the processors.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace orrery::bench {
namespace {

using Clock = std::chrono::steady_clock;

struct Route {
  int from = 0;
  int to = 0;
};

struct Connection;

// One end of a connection: what is read here is written to the other one.
struct End {
  Connection* connection = nullptr;
  int fd = -1;
  std::string unsent;           // was due, but the socket was full
  bool ends_when_sent = false;  // the other end has ended
  bool is_read_out = false;
};

struct Connection {
  End ends[2];
  int steps_left = 0;  // parts of it that are on their way
  bool failed = false;
};

// Bytes on their way; none: the end of the stream.
struct Parcel {
  Clock::time_point due;
  Connection* connection;
  int to;
  std::string bytes;
};

void Check(bool done, const char* what) {
  if (!done) throw std::runtime_error(std::string(what) + ": " + std::strerror(errno));
}

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(uint16_t(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

class Relay {
 public:
  Relay(const std::vector<Route>& routes, std::chrono::microseconds delay)
      : delay_(delay), poll_(epoll_create1(0)), timer_(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK)) {
    Check(poll_ >= 0 && timer_ >= 0, "epoll and timer");
    Watch(timer_, EPOLLIN, &timer_);
    listeners_.reserve(routes.size());
    for (const Route& route : routes) Listen(route);
  }

  [[noreturn]] void Run() {
    constexpr int kEventsMax = 64;
    epoll_event events[kEventsMax];
    while (true) {
      const int count = epoll_wait(poll_, events, kEventsMax, -1);
      for (int i = 0; i < count; ++i) Handle(events[i]);
      Deliver();
      gone_.clear();  // later events of the same round may have named them
    }
  }

 private:
  struct Listener {
    int fd;
    int to;
  };

  void Watch(int fd, uint32_t events, void* what) const {
    epoll_event event{.events = events, .data = {.ptr = what}};
    Check(epoll_ctl(poll_, EPOLL_CTL_ADD, fd, &event) == 0, "epoll_ctl");
  }

  void Listen(const Route& route) {
    constexpr int kBacklog = 512;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    const int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const sockaddr_in address = Loopback(route.from);
    Check(bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "bind");
    Check(listen(fd, kBacklog) == 0, "listen");
    listeners_.push_back({fd, route.to});
    Watch(fd, EPOLLIN, &listeners_.back());
  }

  void Handle(const epoll_event& event) {
    if (event.data.ptr == &timer_) {
      uint64_t times = 0;
      (void)!read(timer_, &times, sizeof times);
      return;
    }
    for (const Listener& listener : listeners_) {
      if (event.data.ptr == &listener) return Accept(listener);
    }
    End& end = *static_cast<End*>(event.data.ptr);
    if (end.connection->failed) return;
    if (event.events & (EPOLLIN | EPOLLHUP | EPOLLERR)) Read(end);
    if (event.events & EPOLLOUT) Send(end);
  }

  void Accept(const Listener& listener) {
    const int fd = accept4(listener.fd, nullptr, nullptr, SOCK_NONBLOCK);
    if (fd < 0) return;
    const int other = socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address = Loopback(listener.to);
    if (connect(other, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
      close(other);
      close(fd);  // as a refused connection, more or less
      return;
    }
    connections_.push_back(std::make_unique<Connection>());
    Connection& connection = *connections_.back();
    const int fds[] = {fd, other};
    for (int i = 0; i < 2; ++i) {
      const int on = 1;
      setsockopt(fds[i], IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      connection.ends[i].connection = &connection;
      connection.ends[i].fd = fds[i];
      Watch(fds[i], EPOLLIN | EPOLLOUT | EPOLLET, &connection.ends[i]);
    }
  }

  void Read(End& end) {
    constexpr size_t kBufferBytes = size_t{1} << 18;
    static std::vector<char> buffer(kBufferBytes);
    const int to = &end == &end.connection->ends[0] ? 1 : 0;
    while (!end.is_read_out) {
      const ssize_t got = recv(end.fd, buffer.data(), buffer.size(), MSG_DONTWAIT);
      if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (got < 0) return Fail(*end.connection);
      end.is_read_out = got == 0;
      ++end.connection->steps_left;
      parcels_.push_back({Clock::now() + delay_, end.connection, to, std::string(buffer.data(), size_t(got))});
    }
  }

  void Send(End& end) {
    while (!end.unsent.empty()) {
      const ssize_t sent = send(end.fd, end.unsent.data(), end.unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0 && errno == EAGAIN) return;
      if (sent < 0) return Fail(*end.connection);
      end.unsent.erase(0, size_t(sent));
    }
    if (!end.ends_when_sent) return;
    shutdown(end.fd, SHUT_WR);
    End& other = end.connection->ends[&end == &end.connection->ends[0] ? 1 : 0];
    if (other.ends_when_sent && other.unsent.empty()) Fail(*end.connection);
  }

  // What is due, in the order in which it came.
  void Deliver() {
    while (!parcels_.empty() && parcels_.front().due <= Clock::now()) {
      Parcel parcel = std::move(parcels_.front());
      parcels_.pop_front();
      Connection& connection = *parcel.connection;
      --connection.steps_left;
      if (connection.failed) {
        Forget(connection);
        continue;
      }
      End& end = connection.ends[parcel.to];
      if (parcel.bytes.empty()) end.ends_when_sent = true;
      end.unsent += parcel.bytes;
      Send(end);
    }
    if (parcels_.empty()) return;
    const auto left = std::max(parcels_.front().due - Clock::now(), Clock::duration(1));
    itimerspec at{};
    at.it_value.tv_sec = std::chrono::duration_cast<std::chrono::seconds>(left).count();
    at.it_value.tv_nsec = (left % std::chrono::seconds(1)).count();
    Check(timerfd_settime(timer_, 0, &at, nullptr) == 0, "timerfd_settime");
  }

  void Fail(Connection& connection) {
    if (connection.failed) return;
    connection.failed = true;
    for (const End& end : connection.ends) close(end.fd);
    Forget(connection);
  }

  // Once nothing on its way names it.
  void Forget(const Connection& connection) {
    if (connection.steps_left > 0) return;
    const auto is_it = [&](const auto& each) { return each.get() == &connection; };
    const auto at = std::find_if(connections_.begin(), connections_.end(), is_it);
    if (at == connections_.end()) return;
    gone_.push_back(std::move(*at));
    connections_.erase(at);
  }

  const std::chrono::microseconds delay_;
  const int poll_;
  int timer_;
  std::vector<Listener> listeners_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<Connection>> gone_;
  std::deque<Parcel> parcels_;
};

Route ParseRoute(const std::string& text) {
  Route route;
  char more = 0;
  if (std::sscanf(text.c_str(), "%d:%d%c", &route.from, &route.to, &more) != 2) {
    throw std::runtime_error("'" + text + "' is no route: FROM:TO, two ports");
  }
  return route;
}

int Main(int argc, char** argv) {
  CLI::App app("bench_relay: relays connections between ports on 127.0.0.1 and lets everything take longer");
  std::vector<std::string> routes;
  int64_t delay_us = 1000;
  std::string folder;
  app.add_option("routes", routes, "FROM:TO: what connects to port FROM speaks with port TO")->required();
  app.add_option("--delay-us", delay_us, "How much longer, each way")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  app.add_option("--run", folder, "The folder of the run that it belongs to, for who looks at the list of processes");
  CLI11_PARSE(app, argc, argv);
  try {
    std::vector<Route> parsed;
    for (const std::string& text : routes) parsed.push_back(ParseRoute(text));
    Relay relay(parsed, std::chrono::microseconds(delay_us));
    std::puts("ready");
    std::fflush(stdout);
    relay.Run();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "bench_relay: %s\n", error.what());
    return 1;
  }
}

}  // namespace
}  // namespace orrery::bench

int main(int argc, char** argv) { return orrery::bench::Main(argc, argv); }

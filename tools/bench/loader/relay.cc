// bench_relay: stands between nodes on one machine as a longer cable would: what comes to one of its ports goes on to
// another port, in order and some time later, in both directions. One thread serves all connections, so that it takes
// little of the processors. With --regions it reads commands from standard input, and answers each with a line:
//
//   place PID PORT REGION   that process and the target port are in the region, within which nothing is delayed
//   cut REGION              holds back all that enters or leaves the region
//   heal                    lets it go on
#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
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
#include <filesystem>
#include <iostream>
#include <map>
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
  std::string regions[2];  // of the caller and the target; empty: not known
  bool is_near() const { return !regions[0].empty() && regions[0] == regions[1]; }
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

// The socket at the other end of an accepted connection, as /proc/PID/fd names it. Empty if the caller has closed it.
//
// Nothing is relayed meanwhile, and many nodes reconnect at once after a cut. A scan of /proc/net/tcp for each of them
// would take so long that all other connections time out too, and the relay would never catch up.
std::string CallerSocket(int fd) {
  sockaddr_in own{};
  sockaddr_in peer{};
  socklen_t size = sizeof own;
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&own), &size) != 0 ||
      getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0)
    return "";
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = AF_INET;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.id = {.idiag_sport = peer.sin_port,
                     .idiag_dport = own.sin_port,
                     .idiag_src = {peer.sin_addr.s_addr},
                     .idiag_dst = {own.sin_addr.s_addr},
                     .idiag_if = 0,
                     .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } response{};
  const int kernel = socket(AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG);
  Check(kernel >= 0 && send(kernel, &request, sizeof request, 0) > 0 && recv(kernel, &response, sizeof response, 0) > 0,
        "looking up the caller's socket");
  close(kernel);
  if (response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || response.body.idiag_inode == 0) return "";
  return "socket:[" + std::to_string(response.body.idiag_inode) + "]";
}

bool HasOpened(int pid, const std::string& socket) {
  std::error_code error;  // the process may end, or close a file, meanwhile
  std::filesystem::directory_iterator file("/proc/" + std::to_string(pid) + "/fd", error);
  for (; !error && file != std::filesystem::directory_iterator(); file.increment(error)) {
    std::error_code closed;
    if (std::filesystem::read_symlink(*file, closed) == socket) return true;
  }
  return false;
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

  void ReadCommands() { Watch(STDIN_FILENO, EPOLLIN, &cut_); }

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
    if (event.data.ptr == &cut_) return Obey();
    for (const Listener& listener : listeners_) {
      if (event.data.ptr == &listener) return Accept(listener);
    }
    End& end = *static_cast<End*>(event.data.ptr);
    if (end.connection->failed) return;
    if (event.events & (EPOLLIN | EPOLLHUP | EPOLLERR)) Read(end);
    if (event.events & EPOLLOUT) Send(end);
  }

  // The sender waits for the answer, so there is one command at a time.
  void Obey() {
    std::string command;
    if (!(std::cin >> command)) {  // the owner has no more to say
      Check(epoll_ctl(poll_, EPOLL_CTL_DEL, STDIN_FILENO, nullptr) == 0, "epoll_ctl");
      return;
    }
    if (command == "place") {
      int pid = 0;
      int port = 0;
      std::string region;
      std::cin >> pid >> port >> region;
      regions_of_processes_[pid] = regions_of_ports_[port] = region;
    } else if (command == "cut") {
      std::cin >> cut_;
    } else if (command == "heal") {
      cut_.clear();
      parcels_.insert(parcels_.begin(), held_.begin(), held_.end());
      held_.clear();
    } else {
      throw std::runtime_error("'" + command + "' is no command");
    }
    std::cout << "done\n" << std::flush;
  }

  std::string RegionOfCaller(int fd) const {
    const std::string socket = regions_of_processes_.empty() ? "" : CallerSocket(fd);
    if (socket.empty()) return "";
    for (const auto& [pid, region] : regions_of_processes_) {
      if (HasOpened(pid, socket)) return region;
    }
    return "";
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
    connection.regions[0] = RegionOfCaller(fd);
    connection.regions[1] = regions_of_ports_[listener.to];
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
      (end.connection->is_near() ? near_ : parcels_)
          .push_back({Clock::now() + delay_, end.connection, to, std::string(buffer.data(), size_t(got))});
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

  void HandOver(const Parcel& parcel) {
    Connection& connection = *parcel.connection;
    --connection.steps_left;
    if (connection.failed) return Forget(connection);
    End& end = connection.ends[parcel.to];
    if (parcel.bytes.empty()) end.ends_when_sent = true;
    end.unsent += parcel.bytes;
    Send(end);
  }

  // What is due, in the order in which it came.
  void Deliver() {
    for (; !near_.empty(); near_.pop_front()) HandOver(near_.front());
    for (; !parcels_.empty() && parcels_.front().due <= Clock::now(); parcels_.pop_front()) {
      const bool is_cut = !cut_.empty() && std::ranges::count(parcels_.front().connection->regions, cut_) > 0;
      if (is_cut) held_.push_back(std::move(parcels_.front()));
      else HandOver(parcels_.front());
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
  std::deque<Parcel> near_;  // within a region
  std::deque<Parcel> held_;  // at the border of the region that is cut off
  std::string cut_;
  std::map<int, std::string> regions_of_processes_;
  std::map<int, std::string> regions_of_ports_;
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
  bool has_regions = false;
  app.add_flag("--regions", has_regions, "Read commands that place nodes in regions, and cut these off");
  CLI11_PARSE(app, argc, argv);
  try {
    std::vector<Route> parsed;
    for (const std::string& text : routes) parsed.push_back(ParseRoute(text));
    Relay relay(parsed, std::chrono::microseconds(delay_us));
    if (has_regions) relay.ReadCommands();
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

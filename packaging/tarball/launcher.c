// bin/dbserver and bin/dbctl of the tarball. It is linked statically, and runs the program of its own name with the
// tarball's loader, libraries and time zones. The loader is in bin/ too, so the programs find each other beside it.
#define _GNU_SOURCE
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char* Join(const char* directory, const char* name) {
  char* path = NULL;
  if (asprintf(&path, "%s/%s", directory, name) < 0) err(1, "out of memory");
  return path;
}

static void SetUnlessGiven(const char* variable, const char* value) {
  if (setenv(variable, value, 0) != 0) err(1, "cannot set %s", variable);
}

int main(int argc, char** argv) {
  char* const bin = realpath("/proc/self/exe", NULL);
  if (bin == NULL) err(1, "cannot read /proc/self/exe");
  char* name = strrchr(bin, '/');
  *name++ = '\0';

  SetUnlessGiven("TZDIR", Join(bin, "../share/zoneinfo"));
  SetUnlessGiven("OPENSSL_CONF", "/dev/null");  // the system's is for another build of OpenSSL
  SetUnlessGiven("OPENSSL_MODULES", Join(bin, "../lib/ossl-modules"));
  const char* const authorities[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                     "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem", NULL};
  for (const char* const* file = authorities; *file != NULL; ++file)
    if (access(*file, R_OK) == 0) SetUnlessGiven("SSL_CERT_FILE", *file);

  // Only this command needs them, and it starts no program of the system, whose C library could not use them.
  if (argc > 1 && strcmp(argv[1], "import") == 0) {
    SetUnlessGiven("GCONV_PATH", Join(bin, "../lib/gconv"));
    SetUnlessGiven("LOCPATH", Join(bin, "../lib/locale"));
  }

  char* const loader = Join(Join(bin, "../libexec/loaders"), name);  // a link, which gives the process its name
  char* const first[] = {loader, "--library-path", Join(bin, "../lib/orrery"), "--argv0", name,
                         Join(Join(bin, "../libexec"), name)};
  const size_t count = sizeof first / sizeof *first;
  char** const arguments = calloc(count + (size_t)argc + 1, sizeof *arguments);
  if (arguments == NULL) err(1, "out of memory");
  memcpy(arguments, first, sizeof first);
  memcpy(arguments + count, argv + 1, (size_t)argc * sizeof *argv);
  execv(arguments[0], arguments);
  err(1, "cannot run %s", arguments[0]);
}

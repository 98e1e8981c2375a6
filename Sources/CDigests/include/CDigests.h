#ifndef AVIARY_CDIGESTS_H
#define AVIARY_CDIGESTS_H

#include <stddef.h>
#include <stdint.h>

/// MD5, RFC 1321: writes 16 bytes.
void aviary_md5(const uint8_t *message, size_t length, uint8_t *digest);

/// SHA-1, FIPS 180-4: writes 20 bytes.
void aviary_sha1(const uint8_t *message, size_t length, uint8_t *digest);

#endif

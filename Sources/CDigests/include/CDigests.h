#ifndef AVIARY_CDIGESTS_H
#define AVIARY_CDIGESTS_H

#include <stddef.h>
#include <stdint.h>

/// MD5, RFC 1321: writes 16 bytes.
void aviary_md5(const uint8_t *message, size_t length, uint8_t *digest);

/// SHA-1, FIPS 180-4: writes 20 bytes.
void aviary_sha1(const uint8_t *message, size_t length, uint8_t *digest);

/// SHA-3, FIPS 202: writes `digest_length` bytes, which is 32, 48 or 64.
void aviary_sha3(const uint8_t *message, size_t length, uint8_t *digest, size_t digest_length);

#endif

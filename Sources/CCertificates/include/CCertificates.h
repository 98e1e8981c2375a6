// The parts of swift-nio-ssl's BoringSSL that NIOSSL does not expose: X.509, revocation lists, hashes and ciphers.
#ifndef AVIARY_CERTIFICATES_H
#define AVIARY_CERTIFICATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct aviary_certificate aviary_certificate;
typedef struct aviary_crl aviary_crl;

/// Valid for as long as the object that they come from.
typedef struct {
    const uint8_t *start;
    size_t count;
} aviary_bytes;

typedef struct {
    /// In seconds since 1970.
    int64_t not_before, not_after;
    /// Of the canonical names, in which case and string types do not matter.
    uint32_t subject_hash, issuer_hash;
    /// Negative: unlimited.
    long path_length;
    /// 0 for other kinds of key.
    int rsa_bits;
    bool is_version_1, is_ca, is_self_issued, has_malformed_extension, has_supported_key;
    /// By the key usage.
    bool signs, enciphers_keys, signs_certificates;
    /// By the extended key usage.
    bool is_for_clients, is_for_servers;
} aviary_certificate_fields;

typedef enum {
    AVIARY_SUBJECT, AVIARY_ISSUER, AVIARY_ALTERNATIVE_NAMES, AVIARY_NAME_CONSTRAINTS, AVIARY_NETSCAPE_TYPE,
} aviary_certificate_part;

aviary_certificate *aviary_certificate_parse(const uint8_t *der, size_t count, aviary_certificate_fields *fields);
void aviary_certificate_free(aviary_certificate *certificate);
/// In DER; empty if it is absent.
aviary_bytes aviary_certificate_get(aviary_certificate *certificate, aviary_certificate_part part);
bool aviary_certificate_has_critical_names(aviary_certificate *certificate);
/// Compares names and key identifiers, and no signature.
bool aviary_certificate_names_issuer(aviary_certificate *certificate, aviary_certificate *issuer);

/// Validates a path from a leaf to a trust anchor: signatures, critical extensions, name constraints and policies.
/// The caller checks dates, purposes, who may issue, and constraints on IP addresses and common names.
///
/// Returns NULL, or the reason and in `culprit` the index of the certificate at fault.
const char *aviary_validate_path(aviary_certificate *const *path, size_t count, size_t *culprit);

/// `next_update` is in seconds since 1970, and unchanged if the list has none.
aviary_crl *aviary_crl_parse(const uint8_t *der, size_t count, int64_t *next_update);
void aviary_crl_free(aviary_crl *crl);
aviary_bytes aviary_crl_issuer(aviary_crl *crl);
bool aviary_crl_names_issuer(aviary_crl *crl, aviary_certificate *issuer);
bool aviary_crl_is_signed_by(aviary_crl *crl, aviary_certificate *issuer);
bool aviary_crl_contains(aviary_crl *crl, aviary_certificate *certificate);

/// Writes a private key of any PEM form as plain PKCS #8, and returns its length; 0 if it cannot be read.
/// `is_unsupported` is set if the reason is its cipher or key derivation, whatever the password.
size_t aviary_decode_key(const char *pem, const char *password, uint8_t *out, size_t capacity, bool *is_unsupported);

typedef enum { AVIARY_SHA1, AVIARY_SHA256, AVIARY_SHA384, AVIARY_SHA512 } aviary_hash;

size_t aviary_hash_length(aviary_hash hash);
size_t aviary_hash_block_length(aviary_hash hash);
/// `out` needs the hash's length, as for `aviary_hmac`. These fail only if memory runs out.
bool aviary_digest(aviary_hash hash, const uint8_t *in, size_t count, uint8_t *out);
bool aviary_hmac(aviary_hash hash, const uint8_t *key, size_t key_count, const uint8_t *in, size_t count, uint8_t *out);
bool aviary_pbkdf2(
    aviary_hash hash, const uint8_t *password, size_t password_count, const uint8_t *salt, size_t salt_count,
    uint32_t rounds, uint8_t *out, size_t out_count);

/// Each in CBC mode, with the padding of PKCS #7.
typedef enum { AVIARY_RC2_40, AVIARY_TRIPLE_DES, AVIARY_AES_128, AVIARY_AES_192, AVIARY_AES_256 } aviary_cipher;

size_t aviary_cipher_key_length(aviary_cipher cipher);
size_t aviary_cipher_block_length(aviary_cipher cipher);
/// `iv` has one block, and `out` needs one more than `in`. Returns the plaintext's length, or -1 on failure.
long aviary_decrypt(
    aviary_cipher cipher, const uint8_t *key, const uint8_t *iv, const uint8_t *in, size_t count, uint8_t *out);

#endif

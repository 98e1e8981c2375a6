#include "CCertificates.h"

#include <CNIOBoringSSL_cipher.h>
#include <CNIOBoringSSL_digest.h>
#include <CNIOBoringSSL_err.h>
#include <CNIOBoringSSL_evp.h>
#include <CNIOBoringSSL_hmac.h>
#include <limits.h>

// MARK: Hashes

static const EVP_MD *hash_method(aviary_hash hash) {
    switch (hash) {
    case AVIARY_SHA1: return EVP_sha1();
    case AVIARY_SHA256: return EVP_sha256();
    case AVIARY_SHA384: return EVP_sha384();
    case AVIARY_SHA512: return EVP_sha512();
    }
    return NULL;
}

size_t aviary_hash_length(aviary_hash hash) { return EVP_MD_size(hash_method(hash)); }

size_t aviary_hash_block_length(aviary_hash hash) { return EVP_MD_block_size(hash_method(hash)); }

bool aviary_digest(aviary_hash hash, const uint8_t *in, size_t count, uint8_t *out) {
    return EVP_Digest(in, count, out, NULL, hash_method(hash), NULL);
}

bool aviary_hmac(aviary_hash hash, const uint8_t *key, size_t key_count, const uint8_t *in, size_t count, uint8_t *out) {
    unsigned int length;
    return HMAC(hash_method(hash), key, key_count, in, count, out, &length) != NULL;
}

bool aviary_pbkdf2(
    aviary_hash hash, const uint8_t *password, size_t password_count, const uint8_t *salt, size_t salt_count,
    uint32_t rounds, uint8_t *out, size_t out_count) {
    return PKCS5_PBKDF2_HMAC(
        (const char *)password, password_count, salt, salt_count, rounds, hash_method(hash), out_count, out);
}

// MARK: Ciphers

static const EVP_CIPHER *cipher_method(aviary_cipher cipher) {
    switch (cipher) {
    case AVIARY_RC2_40: return EVP_rc2_40_cbc();
    case AVIARY_TRIPLE_DES: return EVP_des_ede3_cbc();
    case AVIARY_AES_128: return EVP_aes_128_cbc();
    case AVIARY_AES_192: return EVP_aes_192_cbc();
    case AVIARY_AES_256: return EVP_aes_256_cbc();
    }
    return NULL;
}

size_t aviary_cipher_key_length(aviary_cipher cipher) { return EVP_CIPHER_key_length(cipher_method(cipher)); }

size_t aviary_cipher_block_length(aviary_cipher cipher) { return EVP_CIPHER_block_size(cipher_method(cipher)); }

long aviary_decrypt(
    aviary_cipher cipher, const uint8_t *key, const uint8_t *iv, const uint8_t *in, size_t count, uint8_t *out) {
    if (count > INT_MAX) return -1;

    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int first = 0, rest = 0;
    bool is_done = context && EVP_DecryptInit_ex(context, cipher_method(cipher), NULL, key, iv)
        && EVP_DecryptUpdate(context, out, &first, in, (int)count) && EVP_DecryptFinal_ex(context, out + first, &rest);
    EVP_CIPHER_CTX_free(context);

    // A wrong password leaves an error in the thread's queue, which NIOSSL would take for its own.
    ERR_clear_error();
    return is_done ? first + rest : -1;
}

#include "CCertificates.h"

#include <CNIOBoringSSL_bytestring.h>
#include <CNIOBoringSSL_err.h>
#include <CNIOBoringSSL_mem.h>
#include <CNIOBoringSSL_pem.h>
#include <CNIOBoringSSL_pkcs8.h>
#include <CNIOBoringSSL_x509.h>

// Functions that can fail clear the thread's error queue, which NIOSSL would take for its own.

// MARK: Certificates

aviary_certificate *aviary_certificate_parse(const uint8_t *der, size_t count, aviary_certificate_fields *fields) {
    X509 *x509 = d2i_X509(NULL, &der, (long)count);
    if (!x509 || !ASN1_TIME_to_posix(X509_get0_notBefore(x509), &fields->not_before)
        || !ASN1_TIME_to_posix(X509_get0_notAfter(x509), &fields->not_after)) {
        X509_free(x509);
        ERR_clear_error();
        return NULL;
    }
    uint32_t flags = X509_get_extension_flags(x509);
    uint32_t usage = X509_get_key_usage(x509), purposes = X509_get_extended_key_usage(x509);
    EVP_PKEY *key = X509_get0_pubkey(x509);
    fields->subject_hash = X509_NAME_hash(X509_get_subject_name(x509));
    fields->issuer_hash = X509_NAME_hash(X509_get_issuer_name(x509));
    fields->path_length = X509_get_pathlen(x509);
    fields->rsa_bits = key && EVP_PKEY_id(key) == EVP_PKEY_RSA ? EVP_PKEY_bits(key) : 0;
    fields->is_version_1 = flags & EXFLAG_V1;
    fields->is_ca = flags & EXFLAG_CA;
    fields->is_self_issued = flags & EXFLAG_SI;
    fields->has_malformed_extension = flags & EXFLAG_INVALID;
    fields->has_supported_key = key && EVP_PKEY_id(key) != EVP_PKEY_DSA;
    fields->signs = usage & X509v3_KU_DIGITAL_SIGNATURE;
    fields->enciphers_keys = usage & X509v3_KU_KEY_ENCIPHERMENT;
    fields->signs_certificates = usage & X509v3_KU_KEY_CERT_SIGN;
    fields->is_for_clients = purposes & (XKU_SSL_CLIENT | XKU_ANYEKU);
    fields->is_for_servers = purposes & (XKU_SSL_SERVER | XKU_ANYEKU);
    ERR_clear_error();
    return (aviary_certificate *)x509;
}

void aviary_certificate_free(aviary_certificate *certificate) { X509_free((X509 *)certificate); }

static aviary_bytes name_bytes(X509_NAME *name) {
    aviary_bytes bytes = {0};
    X509_NAME_get0_der(name, &bytes.start, &bytes.count);
    return bytes;
}

static aviary_bytes extension_bytes(X509 *x509, int nid) {
    int index = X509_get_ext_by_NID(x509, nid, -1);
    if (index < 0) return (aviary_bytes){0};
    const ASN1_OCTET_STRING *value = X509_EXTENSION_get_data(X509_get_ext(x509, index));
    return (aviary_bytes){ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value)};
}

aviary_bytes aviary_certificate_get(aviary_certificate *certificate, aviary_certificate_part part) {
    X509 *x509 = (X509 *)certificate;
    switch (part) {
    case AVIARY_SUBJECT: return name_bytes(X509_get_subject_name(x509));
    case AVIARY_ISSUER: return name_bytes(X509_get_issuer_name(x509));
    case AVIARY_ALTERNATIVE_NAMES: return extension_bytes(x509, NID_subject_alt_name);
    case AVIARY_NAME_CONSTRAINTS: return extension_bytes(x509, NID_name_constraints);
    case AVIARY_NETSCAPE_TYPE: return extension_bytes(x509, NID_netscape_cert_type);
    }
    return (aviary_bytes){0};
}

bool aviary_certificate_has_critical_names(aviary_certificate *certificate) {
    int index = X509_get_ext_by_NID((X509 *)certificate, NID_subject_alt_name, -1);
    return index >= 0 && X509_EXTENSION_get_critical(X509_get_ext((X509 *)certificate, index));
}

bool aviary_certificate_names_issuer(aviary_certificate *certificate, aviary_certificate *issuer) {
    const ASN1_OCTET_STRING *wanted = X509_get0_authority_key_id((X509 *)certificate);
    const ASN1_OCTET_STRING *key = X509_get0_subject_key_id((X509 *)issuer);
    return X509_NAME_cmp(X509_get_issuer_name((X509 *)certificate), X509_get_subject_name((X509 *)issuer)) == 0
        && (!wanted || !key || ASN1_OCTET_STRING_cmp(wanted, key) == 0);
}

// MARK: Paths

/// BoringSSL verifies RSASSA-PSS only if the salt is as long as the digest, and OpenSSL signs with a longer one.
/// `der` is a certificate or a revocation list, and is freed.
static bool has_pss_signature(uint8_t *der, int count, X509 *issuer) {
    CBS input, outer, content, algorithm, identifier, parameters, hash, signature;
    uint8_t unused_bits;
    const EVP_MD *digest;
    EVP_PKEY_CTX *options;
    EVP_PKEY *key = X509_get0_pubkey(issuer);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    CBS_init(&input, der, count > 0 ? (size_t)count : 0);
    bool is_valid = key && context && CBS_get_asn1(&input, &outer, CBS_ASN1_SEQUENCE)
        && CBS_get_asn1_element(&outer, &content, CBS_ASN1_SEQUENCE)
        && CBS_get_asn1(&outer, &algorithm, CBS_ASN1_SEQUENCE)
        && CBS_get_asn1(&outer, &signature, CBS_ASN1_BITSTRING)
        && CBS_get_u8(&signature, &unused_bits) && unused_bits == 0
        && CBS_get_asn1(&algorithm, &identifier, CBS_ASN1_OBJECT) && OBJ_cbs2nid(&identifier) == NID_rsassaPss
        && CBS_get_asn1(&algorithm, &parameters, CBS_ASN1_SEQUENCE)
        && CBS_get_asn1(&parameters, &hash, CBS_ASN1_CONTEXT_SPECIFIC | CBS_ASN1_CONSTRUCTED)
        && (digest = EVP_parse_digest_algorithm(&hash)) && EVP_MD_size(digest) >= SHA256_DIGEST_LENGTH
        && EVP_DigestVerifyInit(context, &options, digest, NULL, key)
        && EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING)
        && EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_AUTO)
        && EVP_DigestVerify(context, CBS_data(&signature), CBS_len(&signature), CBS_data(&content), CBS_len(&content));
    EVP_MD_CTX_free(context);
    OPENSSL_free(der);
    return is_valid;
}

static void remove_addresses(STACK_OF(GENERAL_SUBTREE) *subtrees) {
    for (size_t index = sk_GENERAL_SUBTREE_num(subtrees); index-- > 0;) {
        if (sk_GENERAL_SUBTREE_value(subtrees, index)->base->type == GEN_IPADD) {
            GENERAL_SUBTREE_free(sk_GENERAL_SUBTREE_delete(subtrees, index));
        }
    }
}

/// BoringSSL stops at a constraint on IP addresses, so the other constraints are checked again without those.
static int check_other_constraints(STACK_OF(X509) *chain, size_t depth) {
    int result = X509_V_OK;
    for (size_t index = depth + 1; index < sk_X509_num(chain) && result == X509_V_OK; index++) {
        NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(sk_X509_value(chain, index), NID_name_constraints, NULL, NULL);
        if (!constraints) continue;
        remove_addresses(constraints->permittedSubtrees);
        remove_addresses(constraints->excludedSubtrees);
        result = NAME_CONSTRAINTS_check(sk_X509_value(chain, depth), constraints);
        NAME_CONSTRAINTS_free(constraints);
    }
    return result;
}

/// Reconsiders what BoringSSL refuses only because it does not support it.
static int reconsider(int is_valid, X509_STORE_CTX *context) {
    if (is_valid) return 1;
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(context);
    size_t depth = (size_t)X509_STORE_CTX_get_error_depth(context);
    if (depth + 1 >= sk_X509_num(chain)) return 0;
    switch (X509_STORE_CTX_get_error(context)) {
    case X509_V_ERR_CERT_SIGNATURE_FAILURE: {
        uint8_t *der = NULL;
        int count = i2d_X509(sk_X509_value(chain, depth), &der);
        return has_pss_signature(der, count, sk_X509_value(chain, depth + 1));
    }
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE: {
        int result = check_other_constraints(chain, depth);
        X509_STORE_CTX_set_error(context, result);
        return result == X509_V_OK;
    }
    case X509_V_ERR_NAME_CONSTRAINTS_WITHOUT_SANS: return 1;
    default: return 0;
    }
}

static int validate(X509 *const *path, size_t count, size_t *culprit) {
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    STACK_OF(X509) *intermediates = sk_X509_new_null(), *anchors = sk_X509_new_null();
    bool is_ready = store && context && intermediates && anchors && sk_X509_push(anchors, path[count - 1]);
    for (size_t index = 1; index + 1 < count; index++) is_ready = is_ready && sk_X509_push(intermediates, path[index]);
    int result = X509_V_ERR_OUT_OF_MEM;
    if (is_ready && X509_STORE_CTX_init(context, store, path[0], intermediates)) {
        X509_STORE_CTX_set0_trusted_stack(context, anchors);
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
        X509_STORE_CTX_set_verify_cb(context, reconsider);
        result = X509_V_OK;
        if (X509_verify_cert(context) != 1) {
            int error = X509_STORE_CTX_get_error(context);
            result = error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
            *culprit = (size_t)X509_STORE_CTX_get_error_depth(context);
        }
        // The caller's checks are about this very path.
        STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(context);
        for (size_t index = 0; index < count && result == X509_V_OK; index++) {
            if (sk_X509_value(chain, index) != path[index]) result = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT;
        }
    }
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    sk_X509_free(intermediates);
    sk_X509_free(anchors);
    return result;
}

/// BoringSSL takes a leaf that has its CA's name for self-signed. Accepting the defaults of `openssl req` twice
/// makes one, and Java accepts it.
static int validate_namesake(X509 *leaf, X509 *anchor) {
    if (X509_get_extension_flags(leaf) & EXFLAG_CRITICAL) return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
    if (X509_get_ext_by_NID(anchor, NID_name_constraints, -1) >= 0) return X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE;
    EVP_PKEY *key = X509_get0_pubkey(anchor);
    return key && X509_verify(leaf, key) == 1 ? X509_V_OK : X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

const char *aviary_validate_path(aviary_certificate *const *certificates, size_t count, size_t *culprit) {
    X509 *const *path = (X509 *const *)certificates;
    *culprit = 0;
    int result = validate(path, count, culprit);
    if (result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT && count == 2) result = validate_namesake(path[0], path[1]);
    ERR_clear_error();
    if (*culprit >= count) *culprit = 0;
    int algorithm = X509_get_signature_nid(path[*culprit]);
    switch (result) {
    case X509_V_OK: return NULL;
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return algorithm == NID_md5WithRSAEncryption ? "it is signed with MD5" : "its signature is not its issuer's";
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION: return "it violates an issuer's name constraints";
    default: return X509_verify_cert_error_string(result);
    }
}

// MARK: Revocation lists

aviary_crl *aviary_crl_parse(const uint8_t *der, size_t count, int64_t *next_update) {
    X509_CRL *crl = d2i_X509_CRL(NULL, &der, (long)count);
    if (crl && X509_CRL_get0_nextUpdate(crl)) ASN1_TIME_to_posix(X509_CRL_get0_nextUpdate(crl), next_update);
    ERR_clear_error();
    return (aviary_crl *)crl;
}

void aviary_crl_free(aviary_crl *crl) { X509_CRL_free((X509_CRL *)crl); }

aviary_bytes aviary_crl_issuer(aviary_crl *crl) { return name_bytes(X509_CRL_get_issuer((X509_CRL *)crl)); }

bool aviary_crl_names_issuer(aviary_crl *crl, aviary_certificate *issuer) {
    return X509_NAME_cmp(X509_CRL_get_issuer((X509_CRL *)crl), X509_get_subject_name((X509 *)issuer)) == 0;
}

bool aviary_crl_is_signed_by(aviary_crl *crl, aviary_certificate *issuer) {
    EVP_PKEY *key = X509_get0_pubkey((X509 *)issuer);
    uint8_t *der = NULL;
    int count = i2d_X509_CRL((X509_CRL *)crl, &der);
    bool is_signed = has_pss_signature(der, count, (X509 *)issuer) || (key && X509_CRL_verify((X509_CRL *)crl, key) == 1);
    ERR_clear_error();
    return is_signed;
}

bool aviary_crl_contains(aviary_crl *crl, aviary_certificate *certificate) {
    X509_REVOKED *entry;
    return X509_CRL_get0_by_cert((X509_CRL *)crl, &entry, (X509 *)certificate) == 1;
}

// MARK: Keys

static bool is_unknown_encryption(uint32_t error) {
    int library = ERR_GET_LIB(error), reason = ERR_GET_REASON(error);
    if (library == ERR_LIB_PEM) return reason == PEM_R_UNSUPPORTED_ENCRYPTION;
    return library == ERR_LIB_PKCS8
        && (reason == PKCS8_R_UNKNOWN_ALGORITHM || reason == PKCS8_R_UNSUPPORTED_CIPHER
            || reason == PKCS8_R_UNSUPPORTED_KEY_DERIVATION_FUNCTION || reason == PKCS8_R_UNSUPPORTED_KEYLENGTH
            || reason == PKCS8_R_UNSUPPORTED_PRF);
}

size_t aviary_decode_key(const char *pem, const char *password, uint8_t *out, size_t capacity, bool *is_unsupported) {
    BIO *input = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = input ? PEM_read_bio_PrivateKey(input, NULL, NULL, (void *)password) : NULL;
    CBB output;
    size_t count = 0;
    if (key && CBB_init_fixed(&output, out, capacity) && EVP_marshal_private_key(&output, key)) count = CBB_len(&output);
    EVP_PKEY_free(key);
    BIO_free(input);

    *is_unsupported = false;
    for (uint32_t error; (error = ERR_get_error());) *is_unsupported |= is_unknown_encryption(error);
    return count;
}

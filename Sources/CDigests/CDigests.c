#include "CDigests.h"

#include <string.h>

#define LEFT(x, n) ((x) << (n) | (x) >> (8 * sizeof(x) - (n)))

static uint64_t read_big(const uint8_t *bytes, int width) {
    uint64_t word = 0;
    for (int i = 0; i < width; i++) word = word << 8 | bytes[i];
    return word;
}

static void write_big(uint64_t word, int width, uint8_t *bytes) {
    for (int i = width; i > 0; i--, word >>= 8) bytes[i - 1] = (uint8_t)word;
}

static uint32_t read_little(const uint8_t *bytes) {
    return bytes[0] | bytes[1] << 8 | bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

static void write_little(uint64_t word, int width, uint8_t *bytes) {
    for (int i = 0; i < width; i++, word >>= 8) bytes[i] = (uint8_t)word;
}

typedef void compress_function(void *state, const uint8_t *block);

// Takes the message in blocks, the last of them padded with a one, zeros, and the length in bits.
static void take(
    const uint8_t *message, size_t length, size_t block, int is_little, compress_function *compress,
    void *state
) {
    size_t rest = length % block;
    const uint8_t *end = message + (length - rest);
    for (; message != end; message += block) compress(state, message);
    uint8_t last[256] = {0};
    if (rest > 0) memcpy(last, end, rest);
    last[rest] = 0x80;
    size_t padded = rest + 1 + block / 8 <= block ? block : 2 * block;
    (is_little ? write_little : write_big)((uint64_t)length * 8, 8, last + padded - 8);
    for (size_t at = 0; at < padded; at += block) compress(state, last + at);
}

// MD5

static const uint32_t sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a,
    0xa8304613, 0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be,
    0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340,
    0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8,
    0x676f02d9, 0x8d2a4c8a, 0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c,
    0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa,
    0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92,
    0xffeff47d, 0x85845dd1, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1,
    0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

static void compress_md5(void *into, const uint8_t *block) {
    static const uint8_t rotations[4][4] = {
        {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
    uint32_t *state = into, a = state[0], b = state[1], c = state[2], d = state[3];
    uint32_t words[16];
    for (int i = 0; i < 16; i++) words[i] = read_little(block + 4 * i);
    for (int i = 0; i < 64; i++) {
        uint32_t chosen;
        int word;
        switch (i / 16) {
        case 0: chosen = (b & c) | (~b & d), word = i; break;
        case 1: chosen = (d & b) | (~d & c), word = (5 * i + 1) % 16; break;
        case 2: chosen = b ^ c ^ d, word = (3 * i + 5) % 16; break;
        default: chosen = c ^ (b | ~d), word = 7 * i % 16; break;
        }
        uint32_t sum = a + chosen + sines[i] + words[word];
        a = d, d = c, c = b, b += LEFT(sum, rotations[i / 16][i % 4]);
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;
}

void aviary_md5(const uint8_t *message, size_t length, uint8_t *digest) {
    uint32_t state[4] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476};
    take(message, length, 64, 1, compress_md5, state);
    for (int i = 0; i < 4; i++) write_little(state[i], 4, digest + 4 * i);
}

// SHA-1

static void compress_sha1(void *into, const uint8_t *block) {
    uint32_t *state = into, words[80];
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3], e = state[4];
    for (int i = 0; i < 16; i++) words[i] = (uint32_t)read_big(block + 4 * i, 4);
    for (int i = 16; i < 80; i++) {
        uint32_t word = words[i - 3] ^ words[i - 8] ^ words[i - 14] ^ words[i - 16];
        words[i] = LEFT(word, 1);
    }
    for (int i = 0; i < 80; i++) {
        uint32_t sum = LEFT(a, 5) + e + words[i];
        switch (i / 20) {
        case 0: sum += ((b & c) | (~b & d)) + 0x5a827999; break;
        case 1: sum += (b ^ c ^ d) + 0x6ed9eba1; break;
        case 2: sum += ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc; break;
        default: sum += (b ^ c ^ d) + 0xca62c1d6; break;
        }
        e = d, d = c, c = LEFT(b, 30), b = a, a = sum;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d, state[4] += e;
}

void aviary_sha1(const uint8_t *message, size_t length, uint8_t *digest) {
    uint32_t state[5] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    take(message, length, 64, 0, compress_sha1, state);
    for (int i = 0; i < 5; i++) write_big(state[i], 4, digest + 4 * i);
}

// SHA-3

// Keccak's state has 5 by 5 lanes of 64 bits. The steps have their names from FIPS 202, section 3.2.
#define LANE(x, y) ((x) % 5 + 5 * ((y) % 5))
enum { KECCAK_LANES = 25, KECCAK_ROUNDS = 24 };

static uint64_t rotate(uint64_t lane, int bits) { return bits == 0 ? lane : LEFT(lane, bits); }

static void theta(uint64_t *lanes) {
    uint64_t parities[5] = {0};
    for (int i = 0; i < KECCAK_LANES; i++) parities[i % 5] ^= lanes[i];
    for (int i = 0; i < KECCAK_LANES; i++) lanes[i] ^= parities[(i + 4) % 5] ^ rotate(parities[(i + 1) % 5], 1);
}

// Both steps visit the lanes in the same order, so each lane is rotated on the way to its new place.
static void rho_and_pi(uint64_t *lanes) {
    int x = 1, y = 0;
    uint64_t moving = lanes[LANE(x, y)];
    for (int t = 0; t < KECCAK_LANES - 1; t++) {
        int next_y = (2 * x + 3 * y) % 5;
        x = y;
        y = next_y;
        uint64_t displaced = lanes[LANE(x, y)];
        lanes[LANE(x, y)] = rotate(moving, (t + 1) * (t + 2) / 2 % 64);
        moving = displaced;
    }
}

static void chi(uint64_t *lanes) {
    for (int y = 0; y < 5; y++) {
        uint64_t row[5];
        memcpy(row, lanes + LANE(0, y), sizeof row);
        for (int x = 0; x < 5; x++) lanes[LANE(x, y)] ^= ~row[(x + 1) % 5] & row[(x + 2) % 5];
    }
}

// A round's constant is the next seven bits of a linear feedback shift register.
static void iota(uint64_t *lanes, uint8_t *shift_register) {
    for (int j = 0; j < 7; j++) {
        lanes[0] ^= (uint64_t)(*shift_register & 1) << ((1 << j) - 1);
        *shift_register = (uint8_t)(*shift_register << 1) ^ (*shift_register & 0x80 ? 0x71 : 0);
    }
}

static void permute(uint64_t *lanes) {
    uint8_t shift_register = 1;
    for (int round = 0; round < KECCAK_ROUNDS; round++) {
        theta(lanes);
        rho_and_pi(lanes);
        chi(lanes);
        iota(lanes, &shift_register);
    }
}

static void absorb(uint64_t *lanes, size_t position, uint8_t byte) {
    lanes[position / 8] ^= (uint64_t)byte << position % 8 * 8;
}

void aviary_sha3(const uint8_t *message, size_t length, uint8_t *digest, size_t digest_length) {
    uint64_t lanes[KECCAK_LANES] = {0};
    size_t rate = sizeof lanes - 2 * digest_length;
    for (size_t i = 0; i < length; i++) {
        absorb(lanes, i % rate, message[i]);
        if (i % rate == rate - 1) permute(lanes);
    }

    // SHA-3's suffix 01, and then the padding 10*1 up to the end of the block.
    absorb(lanes, length % rate, 0x06);
    absorb(lanes, rate - 1, 0x80);
    permute(lanes);

    for (size_t i = 0; i < digest_length / 8; i++) write_little(lanes[i], 8, digest + 8 * i);
}

<?php

declare(strict_types=1);

namespace Quell;

/**
 * @internal One URL, behind which there may be several addresses and nodes. A new connection starts
 * in a pool of its own, which replaces the old pool if it gets a decision.
 */
final class Endpoint
{
    /** The time between two new connections that look for a better node during an outage. */
    private const RENEWAL_SECONDS = 1;

    public float $restingUntil = 0;
    /** True if the last response was `unknown` or 503. */
    public bool $needsRenewal = false;
    /** Set by a call whose repeats have all failed. Until then, repeats need takeRenewal(). */
    public float $downUntil = 0;
    private float $renewsAt = 0;
    /**
     * By process ID. A fork must neither use nor close the connections that it has inherited.
     *
     * @var array<int, \CurlShareHandle>
     */
    private array $pools = [];

    public function __construct(public readonly string $url)
    {
    }

    public static function newPool(): \CurlShareHandle
    {
        $pool = curl_share_init();
        curl_share_setopt($pool, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
        curl_share_setopt($pool, CURLSHOPT_SHARE, CURL_LOCK_DATA_SSL_SESSION);
        return $pool;
    }

    public function pool(): \CurlShareHandle
    {
        return $this->pools[getmypid()] ??= self::newPool();
    }

    public function adopt(\CurlShareHandle $pool, int $process): void
    {
        $this->pools[$process] = $pool;
    }

    /** True at most once a second. */
    public function takeRenewal(): bool
    {
        if (Race::now() < $this->renewsAt) {
            return false;
        }
        $this->postponeRenewal();
        return true;
    }

    public function postponeRenewal(): void
    {
        $this->renewsAt = Race::now() + self::RENEWAL_SECONDS;
    }

    /**
     * The name's addresses; without the extension `sockets`, only those of IPv4. The lookup has no
     * timeout, so call this only after curl's own lookup has just succeeded.
     *
     * @return list<string>
     */
    public function addresses(): array
    {
        if (!function_exists('socket_addrinfo_lookup')) {
            return array_values(array_unique(gethostbynamel($this->host()) ?: []));
        }
        $found = socket_addrinfo_lookup($this->host(), null, ['ai_socktype' => SOCK_STREAM]) ?: [];
        $all = array_map(fn ($one) => socket_addrinfo_explain($one)['ai_addr'], $found);
        $all = array_map(fn ($one) => $one['sin_addr'] ?? $one['sin6_addr'], $all);
        return array_values(array_unique($all));
    }

    /**
     * An entry for CURLOPT_RESOLVE.
     *
     * @param list<string> $addresses
     */
    public function resolvedTo(array $addresses): string
    {
        $usual = str_starts_with($this->url, 'https:') ? 443 : 80;
        $port = parse_url($this->url, PHP_URL_PORT) ?? $usual;
        $entries = array_map(fn ($one) => str_contains($one, ':') ? "[$one]" : $one, $addresses);
        return "{$this->host()}:$port:" . implode(',', $entries);
    }

    private function host(): string
    {
        return (string) parse_url($this->url, PHP_URL_HOST);
    }
}

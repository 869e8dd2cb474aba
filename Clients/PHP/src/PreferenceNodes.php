<?php

declare(strict_types=1);

namespace Quell;

/**
 * @internal Reads preferences with GET, and changes them with PUT if the request has a body.
 *
 * It calls one node at a time and stops at a conflict, because a node that lacks the newer opt-out
 * would report that the recipient has signed up.
 */
final class PreferenceNodes implements Nodes
{
    /** @param array<int, mixed> $curlOptions */
    public function __construct(
        private readonly string $urls,
        #[\SensitiveParameter] private readonly string $key,
        private readonly array $curlOptions,
    ) {
    }

    public function post(
        string $path,
        array $body,
        float $seconds,
        \Closure $read,
        string $id = '',
    ): mixed {
        if (!$body) {
            return $this->nodes($this->urls, [CURLOPT_HTTPGET => true])
                ->post($path, [], $seconds, $read);
        }
        $urls = preg_split('/[\s,]+/', $this->urls, flags: PREG_SPLIT_NO_EMPTY) ?: [''];
        shuffle($urls);
        [$deadline, $causes, $isTemporary] = [hrtime(true) / 1e9 + $seconds, [], false];
        foreach ($urls as $index => $url) {
            $share = ($deadline - hrtime(true) / 1e9) / (count($urls) - $index);
            try {
                return $this->nodes($url, [CURLOPT_CUSTOMREQUEST => 'PUT'])
                    ->post($path, $body, max($share, 0.001), $read);
            } catch (Refused $error) {
                if (str_starts_with($error->getMessage(), "$url: status 409")) {
                    throw new Conflict($error->getMessage());
                }
            } catch (Unavailable $error) {
                $isTemporary = true;
            }
            $causes[] = $error->getMessage();
        }
        $text = implode('; ', $causes);
        throw $isTemporary ? new Unavailable($text) : new Refused($text);
    }

    public function isStalled(): bool
    {
        return false;
    }

    /** @param array<int, mixed> $method */
    private function nodes(string $urls, array $method): HttpNodes
    {
        return new HttpNodes($urls, $this->key, $method + $this->curlOptions);
    }
}

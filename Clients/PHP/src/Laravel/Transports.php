<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Contracts\Foundation\Application;
use Illuminate\Mail\Events\MessageSending;
use Illuminate\Mail\Transport\ArrayTransport;
use Illuminate\Mail\Transport\LogTransport;
use Illuminate\Support\Arr;
use Quell\Client;
use Quell\Fake;
use Quell\Mailer\Coverage;
use Quell\Mailer\QuellTransport;
use Quell\Mailer\Settings;
use Symfony\Component\Mailer\Transport\RoundRobinTransport;
use Symfony\Component\Mailer\Transport\TransportInterface;

/**
 * @internal Wraps Laravel's transports according to config/mail.php.
 *
 * The key `quell` applies to all mail of all mailers. A mailer with the transport `quell` applies
 * to all of its own mail and, without that key, to the marketing mail of the other mailers.
 */
final class Transports
{
    private const OTHER_KEYS = [
        'transport', 'name', 'mailer', 'nodes', 'key', 'fake', 'from', 'reply_to', 'to',
    ];

    /** @var \WeakMap<\Symfony\Component\Mime\RawMessage, class-string|null> */
    private readonly \WeakMap $builders;

    public function __construct(private readonly Application $app)
    {
        $this->builders = new \WeakMap();
    }

    /** False if Quell is not configured, or only observes. */
    public static function canStopMail(): bool
    {
        $checks = fn (array $config): bool => ($config['mode'] ?? null) !== 'observe';
        return (bool) array_filter(self::configs(), $checks);
    }

    /** @return array<string, mixed>|null The settings for mailers that have none of their own. */
    private static function config(): ?array
    {
        return Arr::first(self::configs());
    }

    /** @return array<array<string, mixed>> The key `quell`, then the default and other mailers. */
    private static function configs(): array
    {
        $mailers = config('mail.mailers', []);
        $own = array_filter(
            [$mailers[config('mail.default') ?? ''] ?? [], ...array_values($mailers)],
            fn (mixed $mailer): bool => ($mailer['transport'] ?? null) === 'quell',
        );
        return config('mail.quell') === null ? $own : [config('mail.quell'), ...$own];
    }

    public function noteBuilder(MessageSending $event): void
    {
        $this->builders[$event->message] = $event->data['__laravel_notification']
            ?? $event->data['__laravel_mailable'] ?? null;
    }

    /** @param array<string, mixed> $config */
    public function forQuellMailer(TransportInterface $transport, array $config): QuellTransport
    {
        return $this->wrap($transport, $config, Coverage::Own);
    }

    /** A failover that uses a `quell` mailer leaves the check to its members' own settings. */
    public function forAnyMailer(
        TransportInterface $transport,
        bool $usesQuellMailer,
    ): TransportInterface {
        if (config('mail.mailers.quell.unclassified') && !config('mail.mailers.quell.transport')) {
            throw new \InvalidArgumentException('put `quell` beside `mailers` in config/mail.php');
        }
        $config = self::config();
        if ($config === null || $transport instanceof QuellTransport) {
            return $transport;
        }
        $coverage = $usesQuellMailer ? Coverage::None : null;
        if (config('mail.quell') !== null) {
            return $this->wrap($transport, $config, $coverage ?? Coverage::Shared);
        }
        // Tests and development use these instead of the `quell` mailer.
        if (self::deliversNothing($transport)) {
            return $transport;
        }
        try {
            return $this->wrap($transport, $config, $coverage ?? Coverage::Marketing);
        } catch (\InvalidArgumentException | \Error $error) {
            $this->app['log']->warning("Quell cannot check other mailers: {$error->getMessage()}");
            return $transport;
        }
    }

    /** Quell cannot wrap the transports of a mail manager that the application has replaced. */
    public function reportOtherManager(string $class): void
    {
        $problem = "Quell cannot check every mailer of $class";
        if (config('mail.quell') !== null) {
            throw new \LogicException("$problem; use mailers with the transport `quell`");
        }
        if (self::config() !== null) {
            $this->app['log']->notice($problem);
        }
    }

    private static function deliversNothing(TransportInterface $transport): bool
    {
        return $transport instanceof ArrayTransport || $transport instanceof LogTransport;
    }

    /** @param array<string, mixed> $config */
    private function wrap(
        TransportInterface $transport,
        array $config,
        Coverage $coverage,
    ): QuellTransport {
        // Laravel's own `return_path` is an address, and Quell's is a switch.
        $address = is_array($config['return_path'] ?? null) ? ['return_path'] : [];
        $options = Arr::except($config, [...self::OTHER_KEYS, ...$address]);
        $settings = Settings::fromConfig(['logger' => $this->app['log']] + $options);
        if ($config['fake'] ?? false) {
            $this->app->singletonIf(Fake::class, fn (): Fake => $settings->fake());
            $this->app->singletonIf(Client::class, fn ($app) => $app[Fake::class]->client());
            $isLast = !$transport instanceof QuellTransport
                && !$transport instanceof RoundRobinTransport;
            if ($isLast && !self::deliversNothing($transport)) {
                $settings->warn("checks no real opt-outs for $transport, because `fake` is on");
            }
        }
        $client = $this->app->bound(Client::class) ? $this->app[Client::class]
            : new Client($config['nodes'] ?? null, $config['key'] ?? null);
        // The fake's classes must not replace those of the real streams.
        $cache = $coverage === Coverage::Marketing && !($config['fake'] ?? false)
            ? fn (): object => $this->app['cache']->store() : null;
        return new QuellTransport(
            $transport,
            null,
            $settings,
            $client,
            $this->builders,
            $coverage,
            $cache,
        );
    }
}

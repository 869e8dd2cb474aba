<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Mail\Mailer;
use Illuminate\Mail\MailManager;
use Quell\Mailer\QuellTransport;
use Symfony\Component\Mailer\Transport\TransportInterface;

/** @internal Wraps every transport that Laravel creates, including those of on-demand mailers. */
final class CheckingMailManager extends MailManager
{
    public function __construct(MailManager $original, private readonly Transports $transports)
    {
        parent::__construct($original->app);
        $this->customCreators = $original->customCreators;
    }

    /** @param array<string, mixed> $config */
    public function createSymfonyTransport(array $config): TransportInterface
    {
        $transport = parent::createSymfonyTransport($config);
        return $this->transports->forAnyMailer($transport, $this->usesQuellMailer($config));
    }

    /** @param array<string, mixed> $config */
    public function build($config): Mailer
    {
        return self::withConfiguredTransport(parent::build($config));
    }

    /** @param string $name */
    protected function resolve($name): Mailer
    {
        return self::withConfiguredTransport(parent::resolve($name));
    }

    /**
     * A `quell` mailer has the addresses of the mailer that it wraps, unless it sets its own.
     *
     * @param \Illuminate\Mail\Mailer $mailer
     * @param array<string, mixed> $config
     */
    protected function setGlobalAddress($mailer, array $config, string $type): void
    {
        while (($config['transport'] ?? null) === 'quell' && !is_array($config[$type] ?? null)) {
            $config = $this->getConfig($config['mailer']);
        }
        parent::setGlobalAddress($mailer, $config, $type);
    }

    private static function withConfiguredTransport(Mailer $mailer): Mailer
    {
        $transport = $mailer->getSymfonyTransport();
        return $transport instanceof QuellTransport && $transport->configured() !== $transport
            ? new OtherMailer($mailer) : $mailer;
    }

    /** @param array<string, mixed> $config */
    private function usesQuellMailer(array $config): bool
    {
        $uses = fn (string $name): bool => $this->usesQuellMailer($this->getConfig($name));
        return match ($config['transport'] ?? null) {
            'quell' => true,
            'failover', 'roundrobin' => (bool) array_filter($config['mailers'] ?? [], $uses),
            default => false,
        };
    }
}

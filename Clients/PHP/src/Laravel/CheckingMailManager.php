<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Mail\MailManager;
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
        return $this->transports->forAnyMailer(parent::createSymfonyTransport($config));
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
}

<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Mail\Mailer;
use Quell\Mailer\QuellTransport;
use Symfony\Component\Mailer\Transport\TransportInterface;

/**
 * @internal A mailer beside a `quell` mailer. It sends through Quell, but returns the transport
 * that the application configured, whose class the application may depend on.
 */
final class OtherMailer extends Mailer
{
    public function __construct(Mailer $original)
    {
        foreach (get_object_vars($original) as $name => $value) {
            $this->$name = $value;
        }
    }

    public function getSymfonyTransport(): TransportInterface
    {
        return $this->transport instanceof QuellTransport
            ? $this->transport->configured() : $this->transport;
    }

    public function setSymfonyTransport(TransportInterface $transport): void
    {
        if ($transport !== $this->getSymfonyTransport()) {
            parent::setSymfonyTransport($transport);
        }
    }
}

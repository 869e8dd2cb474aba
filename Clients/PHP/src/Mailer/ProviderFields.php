<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Symfony\Component\Mailer\Bridge\Amazon\Transport\SesApiAsyncAwsTransport;
use Symfony\Component\Mime\Email;
use Symfony\Component\Mime\Message;

/** @internal Handles what providers and their transports read differently from a mail server. */
final class ProviderFields
{
    /**
     * Mailgun's API transport also sends `h:NAME` as the header NAME.
     *
     * @return list<string>
     */
    public static function namesOf(string $header): array
    {
        return [strtolower($header), 'h:' . strtolower($header)];
    }

    /** The header, if any, whose recipients a provider would use instead of the checked ones. */
    public static function withRecipients(Message $message): ?string
    {
        foreach ($message->getHeaders()->all('x-smtpapi') as $header) { // SendGrid
            $fields = (array) json_decode($header->getBody(), true);
            if (array_filter(array_intersect_key($fields, array_flip(['to', 'cc', 'bcc'])))) {
                return $header->getName();
            }
        }
        return null;
    }

    /**
     * Older versions of `ses+api` drop all custom headers, unless the message has an attachment.
     * An attachment that is added after the body was fixed has that effect, and is not sent.
     */
    public static function keepHeaders(Message $copy, string $transport): void
    {
        $dropsHeaders = str_starts_with($transport, 'ses+api://')
            && !method_exists(SesApiAsyncAwsTransport::class, 'getCustomHeaders');
        if ($dropsHeaders && $copy instanceof Email) {
            $copy->setBody($copy->getBody());
            $copy->attach('');
        }
    }
}
